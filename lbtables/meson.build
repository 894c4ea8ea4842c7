lbtables = static_library('lbtables', 'announce.c', 'ring.c', 'ring_checksum.c', 'ring_weigh.c', 'tables.c', 'tables_index.c', 'tables_service.c',
  'tables_settings.c', 'tables_roster.c', 'tables_detour.c', 'tables_access.c', 'access.c', 'access_text.c', 'access_wire.c', 'balancing.c', 'census.c', 'extent.c', 'flows.c', 'lb_tables.c',
  'policies.c', 'director/director.c', 'director/lb_director_tables.c', 'director/merge.c', 'director/sweep.c',
  'frontends.c', 'outlier.c', 'outlier_quota.c', 'shares.c', 'tables_frontends.c', 'ipv6/address6.c', 'ipv6/tables6.c',
  dependencies: m_dep)
lbtables_dep = declare_dependency(link_with: lbtables,
  dependencies: m_dep)
