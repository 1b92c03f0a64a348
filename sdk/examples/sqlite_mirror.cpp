// SPDX-License-Identifier: Apache-2.0
// Makes a plugin of sqlite_mirror.hpp. It replaces the source file of `sluice new sink sqlite_mirror --mirror`.
#include "sqlite_mirror.hpp"

#include <sluice/mirror/sink.hpp>

namespace sqlite_mirror {

class Plugin final : public SqliteTarget {
 public:
  static constexpr Descriptor kDescriptor{.id = "sqlite_mirror", .summary = "Mirrors tables into a SQLite file"};

  struct Config : SinkSettings {
    std::string path;
    static void bind(Binding<Config>& b) {
      b.optional("path", &Config::path, "../mirror.db", {.min = 1, .max = 4096}, "The database file.");
      b.path("path");
      bind_mirror(b);
    }
  };

  Plugin(const Config& config, Context& /*context*/) : SqliteTarget(Database(config.path)) { run("PRAGMA journal_mode = WAL"); }
};

}  // namespace sqlite_mirror

SLUICE_PLUGIN("sqlite_mirror", "0.1.0", sluice::mirror::MirrorSink<sqlite_mirror::Plugin>);
SLUICE_CODES(sqlite_mirror::kCodes, sluice::kMirrorCodes);
