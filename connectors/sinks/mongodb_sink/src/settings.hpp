// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <sluice/name_template.hpp>
#include <sluice/queue/gap_report.hpp>
#include <sluice/retry_call.hpp>
#include <sluice/tls_settings.hpp>

namespace sluice::mongodb_sink {

enum class Mode : std::uint8_t { kInsert, kUpsert, kCdc };
constexpr auto enum_names(Mode /*tag*/) {
  return std::to_array<EnumName<Mode>>({{"insert", Mode::kInsert}, {"upsert", Mode::kUpsert}, {"cdc", Mode::kCdc}});
}

struct Tls : TlsSettings {
  static void bind(Binding<Tls>& b) { bind_tls(b, PrivateKey::kEncryptedFile); }
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): cert_file can contain the key
  void validate() const {
    if (cert_file.empty() && !key_file.empty()) throw ConfigError("/key_file", "key_file requires cert_file");
  }
};

struct Settings : GapSettings {
  Secret uri;
  std::string database;
  std::string collection;
  Mode mode = Mode::kInsert;
  std::string user;
  Secret password;
  std::string payload_field;
  std::vector<std::string> date_fields;
  Duration timeout{};
  bool apply_truncates = true;
  bool follow_migrations = false;
  std::string checkpoint_collection;
  Tls tls;
  RetryKeys connect;

  static void bind(Binding<Settings>& b);
  void validate() const;
  [[nodiscard]] NameTemplate collection_template() const { return {"/collection", collection, {.literal_braces = true}}; }
  [[nodiscard]] bool is_target_name(std::string_view name) const;
};

}  // namespace sluice::mongodb_sink
