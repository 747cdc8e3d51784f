# yaml-language-server: $schema=/usr/share/minitrue/minitrue.schema.json
# The settings of the node. After a change: systemctl restart minitrue
# https://github.com/minitrue/minitrue/blob/main/docs/configuration.md lists all of them.

# Let your network reach the node. It then wants a password in minitrue.env, or users.
# flags:
#   listen: 0.0.0.0

# backup:
#   to: /mnt/backups
