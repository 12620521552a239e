"""Makes Cinder run qemu-img as the service user, to whom the image files belong."""

from cinder import utils

utils.get_root_helper = lambda: "env"
