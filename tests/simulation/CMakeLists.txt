# SPDX-License-Identifier: Apache-2.0
add_subdirectory(storage)
add_subdirectory(log)
add_subdirectory(node)
add_subdirectory(vsr)
add_subdirectory(transactions)
