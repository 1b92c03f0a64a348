# SPDX-License-Identifier: Apache-2.0
# This library does not need Arrow. The project in arrow/ is built separately and loaded at run time.
sluice_connector_library(sluice_columnar ${CMAKE_DL_LIBS})
