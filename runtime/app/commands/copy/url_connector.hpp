// SPDX-License-Identifier: Apache-2.0
// The source or sink that declares a URL scheme, and its settings for one URL. docs/reference/job-declaration.md specifies the mapping.
#pragma once

#include <string>
#include <string_view>

#include "runtime/app/commands/copy/address.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/plugin/plugin.hpp"

namespace sluice::app {

struct UrlConnector {
  std::string plugin{};
  plugin::ConnectorDescriptor descriptor{};
  config::JobDeclaration declaration{};

  [[nodiscard]] const char* side() const { return descriptor.is_sink ? "destination" : "source"; }
  [[nodiscard]] bool sends_rows() const { return declaration.produces == config::RecordKind::kRows; }
  [[nodiscard]] bool is_mirror() const;
  [[nodiscard]] bool has_load_target() const { return descriptor.action("load_target") != nullptr; }
  [[nodiscard]] bool has_setting(std::string_view key) const;
  // Whether the schema marks the setting, or a table that contains it, as secret. `key` is dotted.
  [[nodiscard]] bool is_secret(std::string_view key) const;
  // Whether the URL's host goes into this setting.
  [[nodiscard]] bool holds_address(const std::string& scheme, std::string_view key) const;
  // Returns a merge patch. `table` is empty for a database source. Fails if a part of the URL would be ignored.
  [[nodiscard]] Result<boost::json::object> settings_for(const CopyAddress& address, const std::string& table) const;
  // Fails if a required setting gets no value from the patch or the declaration.
  [[nodiscard]] Result<void> check_required(const boost::json::object& settings) const;
};

// Inspects all plugins only if none is named after the scheme. The error lists the installed schemes.
[[nodiscard]] Result<UrlConnector> find_url_connector(plugin::PluginCatalog& catalog, const std::string& scheme,
                                                      config::ConnectorType type);

}  // namespace sluice::app
