/* SPDX-License-Identifier: MIT */
/* References to container images: [HOST/]PATH[:TAG][@DIGEST]. Pure. */
#ifndef PROMENADE_KUBE_IMAGES_IMAGE_NAME_H
#define PROMENADE_KUBE_IMAGES_IMAGE_NAME_H

/* Room for a reference of 255 bytes and its defaults. */
#define IMAGE_NAME_SIZE 288

/* Writes and returns the name under which containerd looks the image up: with a host, and with its digest or else a tag. */
const char *image_name_normalize(const char *reference, char ret[IMAGE_NAME_SIZE]);

#endif
