# Tempest tests that run.py does not run. Each entry has regular expressions for test IDs, and a reason.
# An entry with `fakeDriverOnly` applies only to a cloud with `spec.nova.virtType: fake`.

- reason: Nova's fake driver finishes a snapshot immediately and uploads no data, so the image never becomes active.
  fakeDriverOnly: true
  tests:
    - compute\.images\.test_(images|images_oneserver|list_image_filters)\.
    - test_images_oneserver_negative\.\w+\.test_create_second_image_when_first_image_is_being_saved
    - test_server_actions\.\w+\.test_create_backup
    - test_images_dependency\.\w+\.test_nova_image_snapshot_dependency

- reason: Nova's fake driver does not report the uptime of a hypervisor.
  fakeDriverOnly: true
  tests:
    - test_hypervisor\.\w+\.test_get_hypervisor_uptime

- reason: The console log of a fake instance has only three lines.
  fakeDriverOnly: true
  tests:
    - test_server_actions\.\w+\.test_get_console_output_with_unlimited_size

- reason: A fake compute node has no Open vSwitch, so its ports never become active.
  fakeDriverOnly: true
  tests:
    - test_live_migration\.\w+\.test_live_migration_with_trunk
