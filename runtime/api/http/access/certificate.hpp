// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <openssl/types.h>

#include "core/base/result.hpp"

namespace sluice::http {

// A server's certificate chain and private key, as an OpenSSL context for TLS 1.2 and later. Immutable; copies share the context.
class Certificate {
 public:
  // Reads PEM files. Fails with http.tls if one is unreadable, or if the key is encrypted or belongs to another certificate.
  [[nodiscard]] static Result<Certificate> load(const std::filesystem::path& cert_file, const std::filesystem::path& key_file);

  [[nodiscard]] SSL_CTX* context() const { return context_.get(); }
  // Whether the certificate is issued for this DNS name.
  [[nodiscard]] bool covers(std::string_view host) const;
  // The same for an IP address, without brackets.
  [[nodiscard]] bool covers_address(const std::string& address) const;
  // The DNS names among the subject's alternative names.
  [[nodiscard]] std::vector<std::string> dns_names() const;
  [[nodiscard]] bool expired() const;
  // The end of the validity period, in RFC 3339.
  [[nodiscard]] std::string expiry() const;

 private:
  Certificate();
  std::shared_ptr<SSL_CTX> context_;
};

}  // namespace sluice::http
