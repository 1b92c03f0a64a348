// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <sluice/binding.hpp>

#include <sluice/tls_server.hpp>
#include "signature.hpp"

namespace sluice::webhook_source {

enum class Mode : std::uint8_t {
  kIndividual,  // a request is a record
  kNdjson,      // each line of a request is one
  kAuto,        // the body decides
};

constexpr auto enum_names(Mode) {
  return std::to_array<EnumName<Mode>>({{"individual", Mode::kIndividual}, {"ndjson", Mode::kNdjson}, {"auto", Mode::kAuto}});
}

struct WebhookConfig {
  std::string address;
  std::uint16_t port = 0;
  std::string path;
  Mode mode = Mode::kIndividual;
  std::string encoding;
  Size max_body;
  Size max_decompressed_body;
  std::string key_header;
  std::vector<std::string> headers;
  std::vector<std::string> keep_query;
  Secret secret;  // empty = none is asked for
  std::string secret_header;
  Duration timeout{0};
  Duration retry_after{0};
  std::uint32_t max_connections = 0;
  std::uint32_t queue_records = 0;
  Size queue_bytes;
  SignatureConfig signature;
  TlsServerSettings tls;

  static void bind(Binding<WebhookConfig>& b);
  void validate() const;
};

}  // namespace sluice::webhook_source
