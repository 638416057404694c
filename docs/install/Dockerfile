# Builds Pawl's image from the single executable `pawl`. Put the executable next to this file.

# The image contains only the executable and its libraries, not even a shell. To run shell jobs, build your own image.
FROM debian:12-slim AS system
RUN dpkg -s libatomic1 > /dev/null 2>&1 || (apt-get update && apt-get install -y --no-install-recommends libatomic1)
COPY pawl /image/usr/local/bin/pawl
RUN chmod 755 /image/usr/local/bin/pawl \
  && ldd /image/usr/local/bin/pawl | grep -o '/[^ ]*' | xargs cp --parents --dereference --target-directory=/image \
  && mkdir /data /mnt/pawl-1 /mnt/pawl-2 /mnt/pawl-3 /mnt/worker && mkdir -m 1777 /image/tmp

FROM scratch
COPY --from=system /image /
COPY --from=system --chown=65532:65532 /data /var/lib/pawl
# A new volume takes the owner of its mount point. These are for compose.yaml.
COPY --from=system --chown=65532:65532 /mnt /mnt
USER 65532:65532
VOLUME /var/lib/pawl

# A single node, reachable only from this machine. Every setting has an environment variable. The last three are for `docker exec`.
ENV MALLOC_ARENA_MAX=2 \
    PAWL_NODE_ID=node-a \
    PAWL_CLUSTER_NAME=pawl \
    PAWL_NODE_DATA_DIR=/var/lib/pawl \
    PAWL_IN_CONTAINER=1 \
    PAWL_SERVER=http://127.0.0.1:7500 \
    PAWL_TOKEN_FILE=/var/lib/pawl/admin.token
EXPOSE 7500 7600
HEALTHCHECK --interval=30s --timeout=10s --start-period=60s CMD ["/usr/local/bin/pawl", "health", "--live", "--local"]
ENTRYPOINT ["/usr/local/bin/pawl"]
CMD ["start"]
