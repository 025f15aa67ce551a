/*
 * Only workers read images. A container with this docker label, of any value, reports its image's
 * VOLUME paths while it runs: its `reason` is the prefix, and then the paths, separated by commas.
 */
#pragma once

#define IMAGE_VOLUMES_LABEL  "cais.image-volumes"
#define IMAGE_VOLUMES_PREFIX "Volumes of the image: "
