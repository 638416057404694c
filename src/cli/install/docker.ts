// The Dockerfile for an image with only the single executable and its libraries. docs/install/Dockerfile is a copy.

import { places, type ServiceFile } from "./service.ts";

export function dockerForm(): ServiceFile {
  return {
    file: "Dockerfile",
    mode: 0o644,
    text: dockerfile,
    next: [
      "docker build -t pawl .          # put the single executable `pawl` next to the Dockerfile first",
      "docker run -d --name pawl --restart unless-stopped --stop-timeout 45 \\",
      "  --network host --read-only -v pawl:/var/lib/pawl pawl",
      "docker exec pawl pawl cluster status",
    ],
  };
}

const dockerfile = `# Builds an image with the single executable \`pawl\` and its libraries. Put the executable next to this file.
# The image contains nothing else, not even a shell. To run shell jobs, build your own image.
FROM debian:12-slim AS system
COPY pawl /image/usr/local/bin/pawl
RUN chmod 755 /image/usr/local/bin/pawl \\
  && ldd /image/usr/local/bin/pawl | grep -o '/[^ ]*' | xargs cp --parents --dereference --target-directory=/image \\
  && mkdir /data && mkdir -m 1777 /image/tmp

FROM scratch
COPY --from=system /image /
COPY --from=system --chown=65532:65532 /data ${places.data}
USER 65532:65532
VOLUME ${places.data}

# A single node, reachable only from this machine. Every setting has an environment variable. The last two are for \`docker exec\`.
ENV MALLOC_ARENA_MAX=2 \\
    PAWL_NODE_ID=node-a \\
    PAWL_CLUSTER_NAME=pawl \\
    PAWL_NODE_DATA_DIR=${places.data} \\
    PAWL_SERVER=http://127.0.0.1:7500 \\
    PAWL_TOKEN_FILE=${places.data}/admin.token
EXPOSE 7500 7600
HEALTHCHECK --interval=30s --timeout=10s --start-period=60s CMD ["/usr/local/bin/pawl", "health", "--live"]
ENTRYPOINT ["/usr/local/bin/pawl"]
CMD ["start"]
`;
