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

- reason: The OVN provider of Octavia balances only TCP, UDP and SCTP. It has no HTTP features.
  tests:
    - octavia_tempest_plugin\..*\.test_l7(policy|rule)\.
    - octavia_tempest_plugin\..*\.test_listener\.\w+\.test_(https?|prometheus|terminated)
    - octavia_tempest_plugin\..*\.test_(member|pool)\.\w+\.test_(ipv[46]_)?(HTTPS?|PROXY)_

- reason: The OVN provider of Octavia has only the algorithm SOURCE_IP_PORT in all supported releases.
  tests:
    - octavia_tempest_plugin\..*\.test_(\w+_)?(LC|RR|SI)_

- reason: The OVN provider of Octavia has only TCP and UDP health monitors, and they use the port of the member.
  tests:
    - octavia_tempest_plugin\..*\.test_SIP_(HTTPS?|PING|TLS)_healthmonitor
    - octavia_tempest_plugin\..*_alt_monitor_

- reason: The OVN provider of Octavia does not support allowed_cidrs. The variants without that field run.
  tests:
    - octavia_tempest_plugin\..*\.test_(tcp|udp|sctp)_listener_(create|list|show|show_stats|update)\[

- reason: The OVN provider of Octavia runs no amphorae, so it has no failover, flavors or availability zones.
  tests:
    - octavia_tempest_plugin\..*\.test_(amphora|availability_zone\w*|flavor\w*)\.
    - octavia_tempest_plugin\..*\.test_load_balancer_failover

- reason: The operator disables the heartbeats of Designate, because a killed process would stay UP.
  tests:
    - test_service_statuses\.ServiceStatusAdmin\.

- reason: The test expects an administrator to see no zone, but Designate shows the catalog zone to every administrator.
  tests:
    - test_zones\.ZonesTest\.test_list_zones\[

- reason: The OVN provider of Octavia reports ACTIVE before it has removed the old members of a batch update.
  tests:
    - octavia_tempest_plugin\..*_member_batch_update

- reason: The test expects HTTP 403, but Manila 22.0.2 hides the share of another project with HTTP 404.
  tests:
    - ExportLocationsNegativeTest\.test_\w+_by_different_project_user

- reason: The setup of the class takes a group snapshot, which the CephFS driver of Manila 22.0.2 cannot create.
  tests:
    - test_share_group_actions\.ShareGroupActionsTest\.
    - api\.test_share_groups_negative\.ShareGroupsNegativeTest\.
