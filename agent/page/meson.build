# The live page: README.md. Its files are part of the program.
page_assets = custom_target('page_assets', input: ['page.html', 'page.css', 'page.js', 'status.js'], output: 'assets.h',
  command: [find_program('embed.py'), '@OUTPUT@', '@INPUT@'])
page_pure_lib = static_library('page_pure', 'board.c', 'describe.c', 'guard.c',
  dependencies: [cluster_api_dep, crypto_dep])
page_pure_dep = declare_dependency(link_with: page_pure_lib, dependencies: [cluster_api_dep, crypto_dep])
page_deps = [page_pure_dep, api_dep, worker_dep, server_list_dep, status_api_dep]
page_lib = static_library('page', 'page.c', 'state.c', 'static_state.c', 'status.c', 'traffic.c', page_assets, dependencies: page_deps)
page_dep = declare_dependency(link_with: page_lib, dependencies: page_deps)
