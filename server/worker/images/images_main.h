/*
 * `cais images COMMAND --dir DIR`: lists and changes the container images of the worker in DIR,
 * even while it is running. Each function returns the exit status: 0, 1 on failure, or 2 for
 * invalid arguments.
 */
#pragma once

/* List images with their size, the time since their last use, and the number of tasks that use
 * them. */
int images_list_main(int argc, char **argv);

/* Fetch images before tasks need them. */
int images_pull_main(int argc, char **argv);

/* Remove the named images, or all images, except those that a task uses. */
int images_remove_main(int argc, char **argv);
