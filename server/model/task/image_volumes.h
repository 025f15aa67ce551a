/*
 * Only workers read images, so a client learns the VOLUME paths of one from a container's `reason`.
 * Paths are separated by commas.
 */
#pragma once

/* A container with this docker label, of any value, reports all paths after the prefix while it
 * runs. */
#define IMAGE_VOLUMES_LABEL  "cais.image-volumes"
#define IMAGE_VOLUMES_PREFIX "Volumes of the image: "

/* This label lists the paths at which the definition mounts volumes only because of the image. If
 * the image needs others, the sole first task of a deployment stays PENDING and reports
 * the right list after the prefix, so that the client can replace it before it has written data. */
#define KEPT_VOLUMES_LABEL  "cais.kept-volumes"
#define KEPT_VOLUMES_PREFIX "Waiting for a definition that keeps the volumes of the image: "
