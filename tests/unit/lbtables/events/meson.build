foreach name : ['reader', 'tracker']
  test('events_' + name, executable('test_events_' + name, name + '_test.c',
    dependencies: [director_bed_dep, unit_deps, dependency('threads')]), timeout: 300)
endforeach
