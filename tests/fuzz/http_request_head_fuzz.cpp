// SPDX-License-Identifier: Apache-2.0
// Input: a request target, then values for Host, Transfer-Encoding and Content-Encoding, one per line.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <sstream>
#include <string>

#include <sluice/http_request_head.hpp>

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::istringstream lines(std::string(data, data + size));
  std::string line;
  std::getline(lines, line);
  sluice::HttpRequestHead head(line, 11);
  for (const char* name : {"Host", "Transfer-Encoding", "Content-Encoding"}) {
    if (std::getline(lines, line)) head.add_header(name, line);
  }
  if (head.rejection()) return 0;
  if (head.host().find_first_of("/@ \r") != std::string::npos) std::abort();
  if (sluice::HttpRequestHead(head.target(), 11).target() != head.target()) std::abort();
  return 0;
}
