// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/health/certificate_expiry.hpp"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <memory>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "runtime/base/files.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/referenced_files.hpp"

namespace sluice::pipeline {
namespace {

using OwnedCertificate = std::unique_ptr<X509, decltype(&X509_free)>;

constexpr std::uint64_t kCertificateFileBytesMax = 4U << 20U;
constexpr std::int64_t kCertificateUsPerSecond = 1'000'000;
constexpr std::chrono::microseconds kExpiryWarningMax = std::chrono::days(30);

std::vector<OwnedCertificate> parse_certificates(const std::string& contents) {
  const auto open = [&] {
    return std::unique_ptr<BIO, decltype(&BIO_free)>(BIO_new_mem_buf(contents.data(), static_cast<int>(contents.size())), BIO_free);
  };
  pem_password_cb* const no_password = [](char*, int, int, void*) { return -1; };
  std::vector<OwnedCertificate> found;
  const auto pem = open();
  while (X509* const next = PEM_read_bio_X509(pem.get(), nullptr, no_password, nullptr)) found.emplace_back(next, X509_free);
  if (X509* const der = found.empty() ? d2i_X509_bio(open().get(), nullptr) : nullptr) found.emplace_back(der, X509_free);
  ERR_clear_error();
  return found;
}

std::optional<TimestampUs> certificate_time(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return std::nullopt;
  return TimestampUs(::timegm(&parts) * kCertificateUsPerSecond);
}

}  // namespace

std::optional<CertificateLife> read_certificate_life(const std::string& path, bool is_identity) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return std::nullopt;
  const std::vector<OwnedCertificate> certificates = parse_certificates(files::read(path, kCertificateFileBytesMax).value_or(""));
  std::vector<CertificateLife> lives;
  for (const OwnedCertificate& certificate : certificates) {
    const auto not_before = certificate_time(X509_get0_notBefore(certificate.get()));
    const auto not_after = certificate_time(X509_get0_notAfter(certificate.get()));
    if (not_before && not_after) lives.push_back({path, *not_before, *not_after});
  }
  if (lives.empty()) return std::nullopt;
  const bool is_bundle = !is_identity && X509_check_ca(certificates.front().get()) != 0;
  ERR_clear_error();
  std::ranges::sort(lives, {}, &CertificateLife::not_after);
  return is_bundle ? lives.back() : lives.front();
}

std::vector<CertificateLife> read_certificate_lives(const config::ConnectorConfig& connector) {
  std::vector<CertificateLife> lives;
  for (const config::ReferencedFile& file : connector.referenced_files) {
    if (!config::holds_credential(file) || std::ranges::count(lives, file.path, &CertificateLife::path) > 0) continue;
    const bool is_identity = file.setting.ends_with("cert_file") || file.setting.ends_with("certificate.location");
    if (auto life = read_certificate_life(file.path, is_identity)) lives.push_back(*std::move(life));
  }
  return lives;
}

std::optional<plugin::Condition> expiry_condition(const CertificateLife& life, TimestampUs now) {
  const std::int64_t left = life.not_after - now;
  if (left > std::clamp<std::int64_t>((life.not_after - life.not_before) / 4, 0, kExpiryWarningMax.count())) return std::nullopt;
  const bool has_expired = left <= 0;
  const std::string path = printable(life.path);
  return plugin::Condition{.code = std::string(has_expired ? kCertificateExpiredCode : kCertificateExpiringCode),
                           .subject = path,
                           .severity = has_expired ? plugin::Severity::kError : plugin::Severity::kWarning,
                           .text = fmt::format("the certificate {} {} at {:%FT%TZ}", path, has_expired ? "expired" : "expires",
                                               fmt::gmtime(life.not_after.value() / kCertificateUsPerSecond)),
                           .hint = "Replace the file with a renewed certificate. The daemon then loads it.",
                           .since = now};
}

}  // namespace sluice::pipeline
