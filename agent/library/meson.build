# libfairlead-agent has its own copy of libfairlead, so that the two share no private interface.
libfairlead_agent = shared_library('fairlead-agent', 'file.c', 'install.c', 'metrics.c', '../balancer/no_overlay.c', link_whole: library,
  dependencies: static_mode_dep, kwargs: library_linking)
install_headers('fairlead-agent.h')
import('pkgconfig').generate(name: 'fairlead-agent', description: 'Layer 4 load balancer for Linux, with health checks and metrics',
  libraries: ['-L${libdir}', '-lfairlead-agent'])
