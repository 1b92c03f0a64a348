// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/binding.hpp>

namespace sluice::webhook_source {

struct TlsConfig {
  std::string cert_file{};  // empty = plain HTTP
  std::string key_file{};
  Secret key_password{};
  std::string client_ca_file{};

  static void bind(Binding<TlsConfig>& b);
  void validate() const;
};

}  // namespace sluice::webhook_source
