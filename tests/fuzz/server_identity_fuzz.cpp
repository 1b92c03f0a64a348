// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "runtime/config/jobs/server_identity.hpp"

// The input is an address, and then a password, which must not affect the identity.
// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using sluice::config::server_identity;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  (void)server_identity(input, /*is_host_list=*/size % 2 == 0);
  std::string connection = "dbname=shop password='";
  for (const char c : input) connection.append(c == '\'' || c == '\\' ? "\\" : "") += c;
  if (server_identity(connection + '\'', /*is_host_list=*/false).resource != "\nshop") std::abort();
  return 0;
}
