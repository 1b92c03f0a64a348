// SPDX-License-Identifier: Apache-2.0
// The input is a client's two SCRAM messages, separated by a newline. No input knows the password.
#include <cstdlib>

#include "runtime/api/http/access/scram.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {  // NOLINT(readability-identifier-naming)
  using namespace sluice::http;
  static const ScramCredential kCredential = ScramCredential::derive(ScramHash::kSha256, "user", "password");
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto exchange = ScramExchange::start(ScramHash::kSha256, input.substr(0, input.find('\n')));
  if (!exchange) return 0;
  const std::string last(input.substr(input.find('\n') + 1));
  const std::string with_nonce = "c=biws," + exchange->challenge().substr(0, exchange->challenge().find(',')) + last;
  if (exchange->finish(last, kCredential) || exchange->finish(with_nonce, kCredential) || exchange->finish(with_nonce, {})) std::abort();
  return 0;
}
