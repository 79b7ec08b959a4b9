# Build and run netsim without installing Python:
#   docker build -t netsim . && docker run --rm -v "$PWD:/work" netsim run docker-stack.yml
# To use another base image, pass --build-arg BASE=IMAGE. It needs Python 3.11 or newer and pip.
ARG BASE=python:3.13-slim
FROM ${BASE}
COPY pyproject.toml README.md LICENSE /src/
COPY sim /src/sim
COPY docs /src/docs
# Compile the engine into the image, so that containers start without compiling, as any user.
ENV NETSIM_CACHE_DIR=/var/cache/netsim
RUN python3 -m pip install --no-cache-dir '/src[traces]' \
    && rm -rf /src \
    && netsim warmup \
    && chmod -R a+rX "$NETSIM_CACHE_DIR"
WORKDIR /work
ENTRYPOINT ["netsim"]
