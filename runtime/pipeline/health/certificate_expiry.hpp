// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/config/connector_config.hpp"
#include "runtime/plugin/conditions.hpp"

namespace sluice::pipeline {

inline constexpr std::string_view kCertificateExpiringCode = "tls.certificate_expiring";
inline constexpr std::string_view kCertificateExpiredCode = "tls.certificate_expired";

// The validity of the certificate that limits the use of a file.
struct CertificateLife {
  std::string path;
  TimestampUs not_before;
  TimestampUs not_after;
};

// Reads a PEM or DER file, and returns nothing if it has no certificate. A chain ends with its first expiry. A bundle of CAs ends with its
// last, because bundles keep expired CAs. A file that starts with a CA counts as a bundle unless `is_identity` is set.
[[nodiscard]] std::optional<CertificateLife> read_certificate_life(const std::string& path, bool is_identity);
// Reads the connector's credential files and secret files.
[[nodiscard]] std::vector<CertificateLife> read_certificate_lives(const config::ConnectorConfig& connector);

// Warns for the last 30 days, or for the last quarter of a shorter life. Automatic renewal usually takes place with a third left.
[[nodiscard]] std::optional<plugin::Condition> expiry_condition(const CertificateLife& life, TimestampUs now);

}  // namespace sluice::pipeline
