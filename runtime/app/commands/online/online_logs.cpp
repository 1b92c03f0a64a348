// SPDX-License-Identifier: Apache-2.0
#include <poll.h>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/online.hpp"
#include "runtime/base/recent_log.hpp"

namespace sluice::app {

Result<ExitCode> connector_logs(const Console& console, const ServerOptions& server, const ConnectorLogs& options) {
  constexpr int kFollowIntervalMs = 500;
  SLUICE_TRY(const Remote remote, Remote::find(server));
  const std::string target = connector_target(options.connector) + "/logs?";
  for (std::string query = fmt::format("limit={}", options.limit);; ::poll(nullptr, 0, kFollowIntervalMs)) {
    const auto response = remote.get(target + query);
    if (!response && options.follow && response.error().is(http::Errc::kRemoteUnavailable)) continue;  // such as a failover
    if (!response) return fail(response.error());
    for (const boost::json::value& line : array_field(*response, "lines")) {
      console.print(console.json()
                        ? boost::json::serialize(line) + "\n"
                        : fmt::format("{} {:<5} {}\n", text_field(line, "time"), text_field(line, "level"), text_field(line, "message")));
    }
    if (!options.follow || !flush_output()) return ExitCode::kOk;
    query = fmt::format("limit={}&after={}", logging::kRecentLinesMax, number_or_zero(*response, "last_sequence"));
  }
}

}  // namespace sluice::app
