name: CI

"on":
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  stage:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, build, default, integration, deployment, ef11, compatibility, containers, docs]
    env:
      XDG_CACHE_HOME: /tmp/cache
      FLOOD_RESTART_DOCKER: systemctl restart docker
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # The baseline is built from the history.
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: Cache the packages of the baseline
        if: matrix.stage == 'compatibility'
        uses: actions/cache@v5
        with:
          path: /tmp/cache/flood-actors
          key: baseline-${{ hashFiles('tests/**/Baseline.cs') }}
      - name: Install actionlint
        if: matrix.stage == 'lint'
        run: GOBIN=/usr/local/bin go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.7
      - name: Require a Docker engine, without which the stage is skipped
        if: matrix.stage == 'containers'
        run: docker info
      # The stages install packages and create network namespaces, which needs root.
      # Name each variable that they need, because sudo-rs ignores a bare --preserve-env.
      - run: >-
          sudo --preserve-env=HOME,DOTNET_ROOT,XDG_CACHE_HOME,FLOOD_RESTART_DOCKER
          env "PATH=$PATH" .ci/run ${{ matrix.stage }}
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: results-${{ matrix.stage }}
          path: artifacts/ci

  kubernetes:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: helm/kind-action@v1
        with:
          cluster_name: flood
          # The StatefulSet's minReadySeconds needs Kubernetes 1.34.
          version: v0.30.0
          node_image: kindest/node:v1.34.0
      # A tag other than "latest" makes the kubelet use the loaded image instead of pulling it.
      - run: docker build --file samples/JobService/Dockerfile --tag shop:check .
      - run: kind load docker-image shop:check --name flood
      - run: tests/containers/kubernetes kind-flood shop:check

  sql-server:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    services:
      sql-server:
        image: mcr.microsoft.com/mssql/server:2022-latest
        env:
          ACCEPT_EULA: "Y"
          MSSQL_SA_PASSWORD: Only-for-tests-1
        ports: ["127.0.0.1:1433:1433"]
        options: >-
          --health-cmd "/opt/mssql-tools18/bin/sqlcmd -C -U sa -P Only-for-tests-1 -Q 'SELECT 1'"
          --health-interval 5s --health-retries 30
    env:
      FLOOD_SQL_SERVER: Server=127.0.0.1;User Id=sa;Password=Only-for-tests-1;TrustServerCertificate=true
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: >-
          dotnet test tests/FloodActors.EntityFrameworkCore.Tests --filter Server=SqlServer
          -- RunConfiguration.TreatNoTestsAsError=true

  # The default stage above runs the same two commands on Linux.
  default-tier:
    name: default (${{ matrix.os }})
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: dotnet run --project src/FloodActors.Host -c Release -- demo
      - run: dotnet test --blame-hang-timeout 10m --blame-hang-dump-type none
