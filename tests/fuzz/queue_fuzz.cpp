// SPDX-License-Identifier: Apache-2.0
// The parsers of the queue connectors: the NATS protocol and credentials, broker addresses and name templates.
#include <cstdint>
#include <cstdlib>
#include <string>

#include <sluice/name_template.hpp>
#include <sluice/queue/settings.hpp>

#include "connectors/lib/nats/credentials.hpp"
#include "connectors/lib/nats/protocol.hpp"

namespace {

void check_frame(std::string_view input) {
  const auto frame = sluice::nats::parse_frame(input);
  if (!frame) return;
  if (frame->size > input.size() || sluice::nats::parse_frame(input.substr(0, frame->size - 1))) std::abort();
  (void)frame->status();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string text(data + 1, data + size);
  if (sluice::nats::is_subject(text) && text.find_first_of(" \t\r\n") != std::string::npos) std::abort();
  try {
    switch (data[0] % 7) {
      case 0:
        check_frame(text);
        break;
      case 1:
        check_frame("HMSG " + text);
        break;
      case 2:
        (void)sluice::nats::parse_headers(text);
        break;
      case 3:
        (void)sluice::nats::parse_delivery("$JS.ACK." + text);
        break;
      case 4:
        (void)sluice::nats::Credentials(text);
        break;
      case 5:
        (void)sluice::BrokerAddress::parse(text, 1);
        break;
      default:
        (void)sluice::NameTemplate("/name", text).example();
    }
  } catch (const sluice::OutcomeError& error) {
    if (error.outcome().text.empty()) std::abort();
  }
  return 0;
}
