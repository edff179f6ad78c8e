// Jenkinsfile, in a multibranch project that discovers tags
pipeline {
  agent any
  environment {
    GATEHOUSE_URL = 'https://gatehouse.example.com'
    GATEHOUSE_PROJECT = 'payments'
  }
  stages {
    stage('Build') {
      when { buildingTag() }
      steps {
        sh 'make images'         // your build and tests: docker buildx build --push --metadata-file api.json
        // Requires an "OpenID Connect id token" credential in the team's own folder
        withCredentials([string(credentialsId: 'gatehouse', variable: 'GATEHOUSE_ID_TOKEN')]) {
          sh '''
            curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
            python3 gatehouse register api.json --report 'reports/api/*.xml'
            python3 gatehouse register worker.json --report 'reports/worker/*.xml'
            python3 gatehouse release
          '''
        }
      }
    }
    stage('Deploy') {            // a separate stage, so that "Restart from Stage" does not rebuild
      when { buildingTag() }
      steps {
        withCredentials([string(credentialsId: 'gatehouse', variable: 'GATEHOUSE_ID_TOKEN')]) {
          sh '''
            curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
            exec python3 gatehouse request production --wait --timeout 50m
          '''
        }
      }
    }
  }
}
