// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include <sluice/retry_call.hpp>
#include <sluice/tls_settings.hpp>

namespace sluice::mongodb_sink {

enum class Mode : std::uint8_t { kInsert, kUpsert, kCdc };
constexpr auto enum_names(Mode /*tag*/) {
  return std::to_array<EnumName<Mode>>({{"insert", Mode::kInsert}, {"upsert", Mode::kUpsert}, {"cdc", Mode::kCdc}});
}

struct Tls : TlsSettings {
  static void bind(Binding<Tls>& b) { bind_tls(b, PrivateKey::kInCertFile); }
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): every combination is valid, because a file implies `enabled`
  void validate() const = delete;
};

struct Settings {
  Secret uri;
  std::string database;
  std::string collection;
  Mode mode = Mode::kInsert;
  std::string user;
  Secret password;
  std::string payload_field;
  bool apply_truncates = true;
  std::string checkpoint_collection;
  Tls tls;
  RetryKeys connect;

  static void bind(Binding<Settings>& b);
  void validate() const;
  [[nodiscard]] bool is_target_name(std::string_view name) const;
};

}  // namespace sluice::mongodb_sink
