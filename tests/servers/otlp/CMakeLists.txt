# SPDX-License-Identifier: Apache-2.0
foreach(end IN ITEMS source sink)
  sluice_python_test(Otlp.${end} ${end}_test.py PYTHON ${CMAKE_CURRENT_SOURCE_DIR}/python.sh)
endforeach()
