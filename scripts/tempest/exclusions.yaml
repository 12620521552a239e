# Tempest tests that run.py does not run. Each entry has regular expressions for test IDs, and a reason.
# An entry with `fakeDriverOnly` applies only to a cloud with `spec.nova.virtType: fake`.

- reason: Nova's fake driver uploads no data for a snapshot, so the image never becomes active.
  fakeDriverOnly: true
  tests:
    - test_images_oneserver\.ImagesOneServerTestJSON\.test_create_delete_image
    - test_server_actions\.\w+\.test_create_backup
