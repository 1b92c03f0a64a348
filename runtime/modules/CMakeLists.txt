# SPDX-License-Identifier: Apache-2.0
# The modules are registered, and their services start, in this order. A module comes after those that it needs.
foreach(name formats kafka_backend mirror kafka_api registry connect bench)
  add_subdirectory(${name})
endforeach()
