# Completes flood in fish. To install, add this to ~/.config/fish/config.fish: flood completion fish | source
function __flood_suggest
    set -l line (commandline -cp)
    # Call the program as it was typed, because it may not be on the PATH.
    set -l program (string replace -r '^~' -- $HOME (commandline -cpo)[1])
    $program "[suggest:"(string length -- "$line")"]" "$line" 2>/dev/null
end
complete -c flood -f \
    -n 'string match -q -- "-*" (commandline -ct)
        or not contains -- (commandline -cpo)[-1] --config --file --store --tls-cert --tls-key --tls-ca log' \
    -a '(__flood_suggest)'
