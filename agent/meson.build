# From the ground floor up. Up to worker/, nothing knows of the cluster's store; worker/ is told what to do by messages.
subdir('command')
subdir('network')
subdir('checks')
subdir('dns')
subdir('resolver')
subdir('metrics')
subdir('supervisor')
subdir('status')
subdir('static')
subdir('library')
subdir('show')
subdir('balancer')

# A build without the cluster has the dashboards, the alerts and the completion too.
install_subdir('daemon/metrics/monitoring', install_dir: get_option('datadir') / 'fairlead')
install_data('cli/completion/fairlead.bash', 'cli/completion/fairlead.bash', rename: ['fairlead', 'fairlead-balancer'],
  install_dir: get_option('datadir') / 'bash-completion/completions')
install_data('cli/completion/_fairlead', install_dir: get_option('datadir') / 'zsh/site-functions')

if not cluster
  subdir_done()
endif
subdir('import')
subdir('image')
subdir('oci')
subdir('log')
subdir('container')
subdir('worker')
subdir('engine/node')
subdir('director')
subdir('engine/balancer')
subdir('engine/status')
subdir('page')
subdir('daemon/metrics')
subdir('daemon')
subdir('cli')
