// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/credential_files.hpp"

#include <algorithm>
#include <memory>

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include "runtime/base/files.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace {

std::size_t count_markers(std::string_view text, std::string_view marker) {
  std::size_t count = 0;
  for (auto at = text.find(marker); at != std::string_view::npos; at = text.find(marker, at + 1)) ++count;
  return count;
}

// False if either cannot be parsed, as with an encrypted key. The plugin decides about those.
bool is_mismatched_pair(const std::string& certificate_pem, const std::string& key_pem) {
  const auto open = [](const std::string& text) {
    return std::unique_ptr<BIO, decltype(&BIO_free)>(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free);
  };
  pem_password_cb* const no_password = [](char*, int, int, void*) { return -1; };
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      PEM_read_bio_X509(open(certificate_pem).get(), nullptr, no_password, nullptr), X509_free);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(PEM_read_bio_PrivateKey(open(key_pem).get(), nullptr, no_password, nullptr),
                                                                EVP_PKEY_free);
  const bool mismatched = certificate && key && X509_check_private_key(certificate.get(), key.get()) != 1;
  ERR_clear_error();
  return mismatched;
}

// Empty if the files are usable.
std::string find_incomplete_file(const std::vector<config::ReferencedFile>& current, const std::vector<config::ReferencedFile>& before) {
  constexpr std::string_view kCertificate = "cert_file";
  const auto text_of = [](const config::ReferencedFile& file) { return file.version.empty() ? "" : files::read(file.path).value_or(""); };
  for (const config::ReferencedFile& file : current) {
    if (!file.setting.ends_with("_file")) continue;
    const auto old = std::ranges::find(before, file.setting, &config::ReferencedFile::setting);
    if (old == before.end() || old->version.empty() || old->path != file.path) continue;
    const std::string text = text_of(file);
    if (*old != file && (text.empty() || count_markers(text, "-----BEGIN ") != count_markers(text, "-----END ")))
      return fmt::format("`{}`: {} is missing, unreadable, empty or truncated", file.setting, file.path);
    if (!file.setting.ends_with(kCertificate)) continue;
    const std::string key_setting = file.setting.substr(0, file.setting.size() - kCertificate.size()) + "key_file";
    const auto key = std::ranges::find(current, key_setting, &config::ReferencedFile::setting);
    if (key != current.end() && is_mismatched_pair(text, text_of(*key)))
      return fmt::format("`{}`: the key {} does not match the certificate {}", key_setting, key->path, file.path);
  }
  return {};
}

}  // namespace

void reject_incomplete_credentials(pipeline::DesiredState& desired, const pipeline::DesiredState& applied) {
  for (pipeline::DesiredConnector& connector : desired.connectors) {
    const auto old = std::ranges::find_if(applied.connectors, [&](const auto& other) { return other.config.key == connector.config.key; });
    if (old == applied.connectors.end() || old->config.referenced_files == connector.config.referenced_files) continue;
    if (!connector.config.enabled) continue;
    const std::string problem = find_incomplete_file(connector.config.referenced_files, old->config.referenced_files);
    if (problem.empty()) continue;
    if (connector.config_rejected.empty())
      connector.config_rejected = printable(fmt::format("{}: error: {}; replace it and reload", connector.config.origin.file, problem));
    connector.config = old->config;
  }
}

}  // namespace sluice::app
