// SPDX-License-Identifier: Apache-2.0
// The one path from a Kafka Connect configuration to a definition, for the import and the REST API.
#pragma once

#include "runtime/config/deferred_translation.hpp"
#include "runtime/definitions/document.hpp"
#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {

struct DraftOptions {
  const config::DaemonConfig& daemon;
  const Properties& worker;
  const config::AllowList* allowed = nullptr;  // null for a connector file
  std::string node{};                          // where the connector is pinned so far
  boost::json::object replaced{};              // the values of the connector's earlier definition, if it has one
};

struct Draft {
  Translation translation{};
  definitions::Document document{};  // empty unless the translation is accepted; it holds no value from a config provider
  bool lacks_access = false;         // a reference is not allowed, or cannot be read
};

// `config` has the name. The document still has to pass the daemon's validation.
[[nodiscard]] Draft draft_definition(const Properties& config, const DraftOptions& options);

// The worker's properties that sluice.toml names, beneath the CONNECT_* variables. Errors: config.invalid.
[[nodiscard]] Result<Properties> configured_worker(const config::DaemonConfig& daemon);

// See config::TranslateDeferred.
[[nodiscard]] std::expected<boost::json::object, std::string> translate_deferred(const boost::json::value& table,
                                                                                 config::ReferenceReader& references);

}  // namespace sluice::connect
