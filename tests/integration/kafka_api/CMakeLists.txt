# SPDX-License-Identifier: Apache-2.0
file(GLOB kafka_api_tests CONFIGURE_DEPENDS *_test.py)
foreach(file IN LISTS kafka_api_tests)
  get_filename_component(name ${file} NAME_WE)
  sluice_python_test(KafkaApi.${name} ${file} PYTHON /usr/bin/python3)
endforeach()
