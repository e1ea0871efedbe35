# The image: one static binary, its licenses, a CA bundle, and two writable directories. No shell, no libraries.
# `deploy/image` prepares the context and builds it.
FROM scratch
COPY program /
# A new volume inherits the owner of its mount point, so the directory must exist.
COPY --chown=65532:65532 writable /
ENV PATH=/usr/bin \
    TIDEGATE_DATA_DIR=/var/lib/tidegate
USER 65532:65532
VOLUME /var/lib/tidegate
# Client, peer and health ports.
EXPOSE 8080 9070 7071
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s CMD ["tidegate", "health"]
ENTRYPOINT ["tidegate"]
CMD ["serve"]
