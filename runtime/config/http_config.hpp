// SPDX-License-Identifier: Apache-2.0
// The [http] table of sluice.toml after validation.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace sluice::config {

struct HttpTlsConfig {
  std::filesystem::path cert_file{};
  std::filesystem::path key_file{};
};

struct ApiKeyConfig {
  std::string name{};
  std::string role{};  // read_only, read_write or admin
  std::string key{};
  std::vector<std::string> streams{};  // empty: all streams
};

struct HttpConfig {
  std::string address = "127.0.0.1:8090";    // port 0 = any free port (written to <data_dir>/http.port)
  bool tcp = true;                           // false: `address` is not bound
  std::filesystem::path socket{};            // Unix socket, mode 0660; default <data_dir>/sluice.sock
  std::string metrics_address{};             // empty: no metrics listener
  std::vector<std::string> allowed_hosts{};  // Host header values beside localhost, 127.0.0.1 and [::1]
  std::optional<HttpTlsConfig> tls{};
  std::vector<ApiKeyConfig> api_keys{};  // names and keys are unique
  bool audit_records = false;            // write an audit line for each request that appends records
};

}  // namespace sluice::config
