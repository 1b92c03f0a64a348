// SPDX-License-Identifier: Apache-2.0
#include "polling_source.hpp"

#include <algorithm>
#include <array>
#include <functional>

namespace sluice::postgres {
namespace {

// The SQLSTATE classes of a statement that fails in the same way until a person changes it, the schema, a privilege or the data.
bool is_faulty_statement(std::string_view sqlstate) {
  // Unsupported feature, cardinality, data exception, missing schema, syntax or access rule, PL/pgSQL; and a write in a query.
  constexpr std::array<std::string_view, 7> kStarts{"0A", "21", "22", "3F", "42", "P0", "25006"};
  return std::ranges::any_of(kStarts, [&](std::string_view start) { return sqlstate.starts_with(start); });
}

// A daemon retries a faulty statement, because a migration may be under way. A one-off job fails.
void run_statements(const Context& context, const std::function<void()>& statements) {
  try {
    statements();
  } catch (const SqlError& error) {
    if (!context.is_one_off() || !is_faulty_statement(error.sqlstate())) throw;
    const Outcome& outcome = error.outcome();
    throw FatalError(outcome.code, outcome.text,
                     {.hint = outcome.hint.empty() ? "Check `table` or `query`, and the user's privileges." : outcome.hint});
  }
}

}  // namespace

void PollingSource::open(std::optional<std::string_view> state) {
  context_.set_finished(false);
  if (state) cursor_ = Cursor::decode(config_, *state);
  check_connectivity(context_, config_.connect.policy(),
                     [this] { run_statements(context_, [this] { reader_ = std::make_unique<PageReader>(config_, context_); }); });
}

void PollingSource::poll(const PollRequest& request, SourceWriter& writer) {
  run_statements(context_, [&] {
    // An exception destroys the reader, and the next poll reconnects.
    auto reader = reader_ ? std::move(reader_) : std::make_unique<PageReader>(config_, context_);
    while (!outbox_.fills(request)) {
      if (!reader->step(cursor_, outbox_)) break;
    }
    reader_ = std::move(reader);
  });
  outbox_.send(writer);
}

}  // namespace sluice::postgres
