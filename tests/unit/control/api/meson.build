# toy.c is an Engine API with toys behind it, for the test over a real socket.
api_toy = executable('api-toy', 'toy.c', dependencies: api_dep)
if cmocka_dep.found()
  foreach name : ['version', 'path', 'query', 'filters', 'pattern', 'frame', 'json_text', 'route', 'fields',
    'media_type', 'listen', 'redact']
    test('api_' + name, executable('test_api_' + name, name + '_test.c',
      dependencies: [api_dep, cmocka_dep]), timeout: 300)
  endforeach
endif
test('api', find_program('python3'), args: [files('api_test.py'), api_toy],
  env: sanitize ? ['FL_SANITIZED=1'] : [], timeout: 300)
test('api_tls', find_program('python3'), args: [files('tls_test.py'), api_toy, fairlead], timeout: 300)
