// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <chrono>

namespace sluice::mysql_sink {

void Settings::bind(Binding<Settings>& b) {
  using namespace std::chrono_literals;
  b.required("host", &Settings::host, {.min = 1, .max = 255}, "Host name or IP address of the server.");
  b.optional("port", &Settings::port, 3306, {1, 65'535}, "TCP port of the server.");
  b.required("database", &Settings::database, {.min = 1, .max = 64}, "Database that has the target tables.");
  b.required("user", &Settings::user, {.min = 1, .max = 128}, "User name.");
  b.optional("password", &Settings::password, Secret(), "Password.");
  b.optional("table", &Settings::table, "", {.min = 0, .max = 64},
             "Target table, unquoted. Defaults to the event's table in `cdc` mode, else to the topic name.");
  b.optional("mode", &Settings::mode, Mode::kInsert, "Insert each record, upsert it by key, or apply it as a change event.");
  b.optional("key_columns", &Settings::key_columns, {}, "Columns of the unique index to upsert by. Defaults to the primary key.");
  b.optional("payload_column", &Settings::payload_column, "",
             "Store the whole payload in this column instead of mapping fields to columns.");
  b.optional("ignore_unknown_fields", &Settings::ignore_unknown_fields, false, "Drop fields that have no column.");
  b.optional("apply_truncates", &Settings::apply_truncates, true, "Empty the table on a truncate event. Every snapshot starts with one.");
  b.optional("offsets_table", &Settings::offsets_table, "sluice_offsets", {.min = 1, .max = 64},
             "Table that stores the sink's offsets. Created if missing.");
  b.optional("connect_timeout", &Settings::connect_timeout, 10s, {1s, 10min}, "Timeout of one connection attempt.");
  b.optional("timeout", &Settings::timeout, 10min, {1s, 24h}, "Timeout of one statement.");
  b.section("tls", &Settings::tls, "TLS settings.");
  bind_connect(b, &Settings::connect);
}

void Settings::validate() const {
  // The client library reads these as a host list or a connection plugin.
  if (host.find_first_of("/,;") != std::string::npos) throw ConfigError("/host", "`host` takes one host name, not a URL, path or list");
  if (mode == Mode::kCdc && !payload_column.empty()) throw ConfigError("/payload_column", "`payload_column` does not apply in cdc mode");
  if (mode != Mode::kUpsert && !key_columns.empty()) throw ConfigError("/key_columns", "`key_columns` only applies in upsert mode");
  if (table == offsets_table) throw ConfigError("/table", "`table` and `offsets_table` must differ");
}

}  // namespace sluice::mysql_sink
