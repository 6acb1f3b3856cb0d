"""The fields of the group storagemigration.k8s.io."""

FIELDS = """
StorageVersionMigration          Asks for all objects of a resource to be written anew. This cluster does not do it.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          StorageVersionMigrationSpec
  status                         StorageVersionMigrationStatus
StorageVersionMigrationSpec
  resource!                      GroupResource         The resource.
GroupResource
  group                          dns-subdomain         The API group; empty for the core group.
  resource!                      dns-label             Such as secrets.
StorageVersionMigrationStatus
  conditions                     [MetaCondition] by type  Whether it runs, has succeeded or has failed.
  resourceVersion                text                  Objects written after this version are left alone.
"""
