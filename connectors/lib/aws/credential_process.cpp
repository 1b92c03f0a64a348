// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/credential_process.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <optional>

#include "connectors/lib/aws/responses.hpp"
#include "connectors/lib/process/process_group.hpp"

namespace sluice::aws {
namespace {

constexpr std::size_t kProcessOutputMax = 1 << 20;
constexpr int kProcessPollMs = 20;

// Appends what the pipe has now, and closes it at its end.
void drain_pipe(FileDescriptor& pipe, std::string& out) {
  std::array<char, 4096> buffer{};
  while (pipe && out.size() <= kProcessOutputMax) {
    const ssize_t size = ::read(pipe.get(), buffer.data(), buffer.size());
    if (size < 0) return;
    if (size == 0) pipe.reset();
    out.append(buffer.data(), static_cast<std::size_t>(size));
  }
}

// As in the AWS SDKs, the program gets the whole environment.
ProcessSpec credential_program(std::string_view command) {
  ProcessSpec spec;
  spec.arguments = split_command(command);
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    if (const std::size_t equals = text.find('='); equals != std::string_view::npos)
      spec.env.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return spec;
}

}  // namespace

std::vector<std::string> split_command(std::string_view command) {
  std::vector<std::string> words;
  bool is_in_word = false;
  char quote = 0;
  for (std::size_t at = 0; at < command.size(); ++at) {
    const char c = command[at];
    if (quote == 0 && (c == ' ' || c == '\t')) {
      is_in_word = false;
      continue;
    }
    if (!std::exchange(is_in_word, true)) words.emplace_back();
    const char next = at + 1 < command.size() ? command[at + 1] : '\0';
    if (c == '\\' && next != 0 && (quote == 0 || (quote == '"' && (next == '"' || next == '\\')))) {
      words.back() += command[++at];
    } else if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else {
      words.back() += c;
    }
  }
  if (quote != 0) words.clear();
  return words;
}

Credentials run_credential_process(std::string_view command, const std::string& profile, const std::stop_token& stop,
                                   std::chrono::milliseconds timeout) {
  const std::string service = fmt::format("the credential_process of the profile [{}]", profile);
  const auto failure = [&](const std::string& problem) {
    return CredentialError(service + ' ' + problem, "run the command as the daemon's user; it gets no shell and no terminal");
  };
  const ProcessSpec spec = credential_program(command);
  if (spec.arguments.empty()) throw failure("has a quote that is not closed");
  std::optional<ProcessGroup> process;
  try {
    process.emplace(spec);
  } catch (const ConnectorError& error) {
    throw failure("did not start: " + error.outcome().text);
  }
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  std::string output;
  std::optional<int> status;
  while (!status) {
    if (stop.stop_requested()) throw CancelledError();
    if (std::chrono::steady_clock::now() > deadline) throw failure("timed out");
    std::array<pollfd, 2> pipes{{{process->output().get(), POLLIN, 0}, {process->errors().get(), POLLIN, 0}}};
    ::poll(pipes.data(), pipes.size(), kProcessPollMs);
    status = process->status();
    std::string discarded;
    drain_pipe(process->errors(), discarded);
    drain_pipe(process->output(), output);
    if (output.size() > kProcessOutputMax) throw failure("printed more than 1 MiB");
  }
  if (WIFSIGNALED(*status)) throw failure(fmt::format("was ended by signal {}", WTERMSIG(*status)));
  if (*status != 0) throw failure(fmt::format("exited with status {}", WEXITSTATUS(*status)));
  return parse_process_credentials(output, service);
}

}  // namespace sluice::aws
