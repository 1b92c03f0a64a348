// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>

#include "core/base/error.hpp"

namespace sluice::registry {

enum class Errc : std::uint8_t { kDisabled, kConflict, kUnavailable, kOldRegistry };

[[nodiscard]] inline const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 4> kCodes{{
      {"registry.disabled", ErrorKind::kConflict, "Set `registry_api.address` in sluice.toml and restart the daemon."},
      {"registry.conflict", ErrorKind::kConflict, "Import before clients register schemas in Sluice. See docs/guides/schema-registry.md."},
      {"registry.unavailable", ErrorKind::kRetry, "Check `sluice status`, then try again."},
      {"registry.old_registry", ErrorKind::kRetry, "Check --from, and the login and CA file of the old registry."},
  }};
  return kCodes.at(static_cast<std::size_t>(code));
}

// The `error_code` values of Confluent's API. The first three digits are the HTTP status.
enum class Code : std::uint16_t {
  kBadRequest = 400,
  kIncompatible = 409,
  kForbidden = 40301,
  kSubjectNotFound = 40401,
  kVersionNotFound = 40402,
  kSchemaNotFound = 40403,
  kSubjectSoftDeleted = 40404,
  kSubjectNotSoftDeleted = 40405,
  kVersionSoftDeleted = 40406,
  kVersionNotSoftDeleted = 40407,
  kNoSubjectConfig = 40408,
  kNoSubjectMode = 40409,
  kInvalidSchema = 42201,
  kInvalidVersion = 42202,
  kInvalidConfig = 42203,
  kInvalidMode = 42204,
  kNotPermitted = 42205,
  kReferenced = 42206,
  kIdMismatch = 42207,
  kInvalidSubject = 42208,
  kStore = 50001,
};

// Ends a request with an error of Confluent's API.
struct Refusal : std::runtime_error {
  Refusal(Code error_code, const std::string& message) : std::runtime_error(message), code(error_code) {}
  Code code;
};

}  // namespace sluice::registry
