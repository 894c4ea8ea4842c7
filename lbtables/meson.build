lbtables = static_library('lbtables', 'announce/announce.c', 'announce/election.c', 'announce/frames.c', 'announce/handover.c',
  'announce/holder.c', 'announce/queries.c', 'announce/standby.c', 'announce/standing.c', 'announce/witness.c',
  'rules/ramp.c', 'rules/ring.c', 'rules/ring_checksum.c', 'rules/ring_weigh.c', 'write/tables.c', 'write/tables_index.c', 'write/tables_service.c',
  'write/tables_settings.c', 'write/tables_roster.c', 'write/tables_detour.c', 'write/tables_access.c', 'rules/access.c', 'rules/access_subtract.c', 'rules/access_text.c', 'rules/access_wire.c', 'rules/balancing.c', 'write/census.c', 'write/extent.c', 'write/flows.c', 'lb_tables.c',
  'write/policies.c', 'director/director.c', 'director/filters.c', 'director/leases.c', 'director/lb_director_tables.c', 'director/merge.c', 'director/pool_plan.c', 'director/roles.c', 'director/sweep.c', 'director/usage.c',
  'copies/export.c', 'copies/import.c', 'copies/notes.c', 'copies/proof.c', 'copies/record.c',
  'events/line.c', 'events/open_flows.c', 'events/reader.c', 'events/report.c', 'events/tracker.c',
  'loans/borrow.c', 'loans/doubt.c', 'loans/loans.c', 'loans/survey.c',
  'write/frontends.c', 'rules/outlier.c', 'rules/outlier_quota.c', 'rules/overload.c', 'rules/own_ports.c', 'rules/server_options.c', 'rules/shares.c', 'write/tables_frontends.c', 'write/address6.c', 'write/tables6.c',
  dependencies: m_dep)
lbtables_dep = declare_dependency(link_with: lbtables,
  dependencies: m_dep)
