# The operator image: a single bundle on Node.js 24. It runs as a non-root user and supports a read-only root file system.
# To use another base image, such as a mirror, pass --build-arg NODE_IMAGE=IMAGE.
ARG NODE_IMAGE=pinned
# Dependabot updates only images that a FROM line names directly.
FROM docker.io/library/node:24-trixie-slim@sha256:50c3b2f6988dfc307b86e5301d69611af31f4789bdf232863b07d3b02fe55ae0 AS pinned

FROM ${NODE_IMAGE} AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci
COPY tsconfig.json ./
COPY scripts scripts
COPY src src
RUN npm run build

FROM ${NODE_IMAGE}
ENV NODE_ENV=production
WORKDIR /app
COPY --from=build /src/dist/ ./
USER 65532:65532
# Limit V8's young generation. By default, it grows to 48 MiB during a short load spike and does not release the memory.
ENTRYPOINT ["node", "--max-semi-space-size=4", "/app/operator.js"]
