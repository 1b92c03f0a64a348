# SPDX-License-Identifier: Apache-2.0
# The socket loop and the base class of the sources that listen on TCP or UDP.
sluice_connector_library(sluice_listeners OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
target_link_libraries(sluice_listeners PRIVATE Boost::headers)
