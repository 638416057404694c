// Generates the Dockerfile for an image that contains only Pawl's single executable and its libraries. One variant uses a prebuilt
// executable, and the other builds it from source. `npm run docs` writes both.

import { places, type ServiceFile } from "./service.ts";

export function dockerForm(): ServiceFile {
  return {
    file: "Dockerfile",
    mode: 0o644,
    text: executableDockerfile,
    next: [
      "docker build -t pawl .          # put the single executable `pawl` next to the Dockerfile first",
      "docker run -d --name pawl --restart unless-stopped --stop-timeout 45 \\",
      "  -p 127.0.0.1:7500:7500 -v pawl:/var/lib/pawl pawl start --api-listen 0.0.0.0:7500 --self-signed",
      "docker exec pawl pawl dashboard",
    ],
  };
}

const stages = (executable: string): string => `
# The image contains only the executable and its libraries, not even a shell. To run shell jobs, build your own image.
FROM debian:12-slim AS system
RUN dpkg -s libatomic1 > /dev/null 2>&1 || (apt-get update && apt-get install -y --no-install-recommends libatomic1)
COPY ${executable} /image/usr/local/bin/pawl
RUN chmod 755 /image/usr/local/bin/pawl \\
  && ldd /image/usr/local/bin/pawl | grep -o '/[^ ]*' | xargs cp --parents --dereference --target-directory=/image \\
  && mkdir /data /mnt/pawl-1 /mnt/pawl-2 /mnt/pawl-3 /mnt/worker && mkdir -m 1777 /image/tmp

FROM scratch
COPY --from=system /image /
COPY --from=system --chown=65532:65532 /data ${places.data}
# A new volume takes the owner of its mount point. These are for compose.yaml.
COPY --from=system --chown=65532:65532 /mnt /mnt
USER 65532:65532
VOLUME ${places.data}

# A single node, reachable only from this machine. Every setting has an environment variable. The last three are for \`docker exec\`.
ENV MALLOC_ARENA_MAX=2 \\
    PAWL_NODE_ID=node-a \\
    PAWL_CLUSTER_NAME=pawl \\
    PAWL_NODE_DATA_DIR=${places.data} \\
    PAWL_IN_CONTAINER=1 \\
    PAWL_SERVER=http://127.0.0.1:7500 \\
    PAWL_TOKEN_FILE=${places.data}/admin.token
EXPOSE 7500 7600
HEALTHCHECK --interval=30s --timeout=10s --start-period=60s CMD ["/usr/local/bin/pawl", "health", "--live", "--local"]
ENTRYPOINT ["/usr/local/bin/pawl"]
CMD ["start"]
`;

const executableDockerfile = `# Builds Pawl's image from the single executable \`pawl\`. Put the executable next to this file.
${stages("pawl")}`;

export const sourceDockerfile = `# Builds Pawl's image from this repository: docker build -t pawl .
# \`npm run docs\` generates this file from src/cli/install/docker.ts.
FROM node:26-bookworm-slim AS build
WORKDIR /pawl
COPY . .
RUN npm run build:binary
${stages("--from=build /pawl/dist.binary/pawl")}`;
